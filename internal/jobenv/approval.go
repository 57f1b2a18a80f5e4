package jobenv

const (
	// ReadOnlyCheck is the environment variable that is set for every check run. Such a run needs
	// no approval, so `check_mode: false` applies only to the tasks that only read.
	ReadOnlyCheck = "VOLANT_READ_ONLY_CHECK"

	// FromServer is the environment variable that is set for every program that a server starts
	// for a project.
	FromServer = "VOLANT_FROM_SERVER"

	// CopyOf is the environment variable with the directory of a project, for a run whose working
	// directory is a copy of it.
	CopyOf = "VOLANT_COPY_OF"
)
