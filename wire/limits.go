package wire

// What is believed of the other side: every length, depth and count is checked
// against these before anything is allocated for it.
const (
	MaxFrame      = 16 << 20 // bytes of one frame
	MaxChunk      = 1 << 20  // bytes of one piece of a result, blob or file
	MaxResult     = 64 << 20 // bytes of one encoded outcome, default of max_result
	MaxCompressed = 4 << 20  // bytes of an encoded outcome that travels compressed; one is worked on at a time
	LargeResult   = 32 << 10 // bytes of an outcome above which it waits for room on the controller
	MaxDepth      = 128      // nesting of a value
	MaxElements   = 4 << 20  // values in one encoded value, all levels together
	MaxWant       = 16384    // hashes in one Want
	MaxFiles      = 4096     // files staged for one sub-task
	MaxAhead      = 64       // sub-tasks that an agent reads ahead after another
	MaxAheadBytes = 4 << 20  // of all their answers, decoded
	MaxText       = 16 << 10 // bytes of a free text field
	MaxSlots      = 256      // slots on one link
	IdleSlots     = 2        // idle slots that the agent holds open
	MaxBlob       = 1 << 50  // bytes of a blob; the configured limit is lower
	SessionKeyLen = 32
)
