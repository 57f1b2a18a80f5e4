package wire

// Fence is the lease under which one of several servers started a run. An agent refuses
// runs whose lease it knows to have expired.
type Fence struct {
	Server string `cbor:"1,keyasint" json:"server"` // id of the server that owns the run
	Number int64  `cbor:"2,keyasint" json:"number"` // each lease of a server has a higher one
	// Expired has, by server, the highest number that had expired when the run started.
	Expired map[string]int64 `cbor:"3,keyasint,omitempty" json:"expired,omitempty"`
}

// Bounds of what a Welcome says about other servers.
const (
	MaxExpired  = 64  // entries of Fence.Expired
	MaxServerID = 64  // bytes
	MaxRevoked  = 256 // keys
)
