package jobenv

// SelectionFile is the environment variable with the path of a file that has a Selection as JSON.
// It is set if a server limits a run.
const SelectionFile = "VOLANT_SELECTION"

// Selection is what a server has combined into the --limit of a run. That pattern is not meant for
// people, and hides a mistyped name: web,&~^(h1|h44)$ matches although there is no h44.
type Selection struct {
	Text     string   // describes the limit
	JobLimit string   // the pattern of the job
	Limit    string   // the pattern of the request
	Hosts    []string // that a user has listed by name
	Held     []string // on which the job is held
}
