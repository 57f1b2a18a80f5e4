package jobenv

// JobRun is the environment variable with a wire.JobRun as JSON. A run that a local task starts
// inherits it, and so does not wait for that task.
const JobRun = "VOLANT_JOB_RUN"
