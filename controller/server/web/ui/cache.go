package ui

// mainSlot is the place of a page in the cache, which keeps only its latest version.
type mainSlot struct {
	address     string
	permissions string // their Key
}

type mainKey struct {
	mainSlot
	version uint64
	part    bool
	cancel  bool // the page has that button
}

// keptMain is the main part of the page of a run in progress. Many readers want the same one after each change.
type keptMain struct {
	mainKey
	body []byte
}

const keptMains = 50
