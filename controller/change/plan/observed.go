package plan

// Observed is the state of an entry's resource before the task, as far as check mode reported it.
type Observed struct {
	// Missing says that the resource does not exist.
	Missing bool `json:"missing,omitempty"`
}

// observe returns what check mode reported about the resource of an item.
func observe(it *Item, _ *Trial) Observed {
	files := it.Outcome.Files
	return Observed{Missing: files != nil && len(files.Seen) > 0 && files.Seen[0] == 0}
}
