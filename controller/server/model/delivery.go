package model

// DeliveryState is the state of a notification on its way to one target. The values are stored
// and are part of the API.
type DeliveryState string

// The states of a delivery.
const (
	DeliveryQueued  DeliveryState = "waiting" // for its first or next attempt
	DeliverySending DeliveryState = "sending" // the receiver may have it
	DeliverySent    DeliveryState = "sent"
	DeliveryFailed  DeliveryState = "given up"
	DeliveryUnknown DeliveryState = "maybe sent" // there was no response; it is not sent again
	DeliveryDropped DeliveryState = "dropped"    // the queue was full
)
