package cli

import (
	"strings"

	"volant/controller/server/web/client"
)

// IsSegment reports whether a name, once escaped, selects one item of a collection.
func IsSegment(name string) bool { return name != "" && name != "." && name != ".." }

// JobPath returns the path of PROJECT/JOB in the API.
func JobPath(name string) (string, error) {
	project, job, _ := strings.Cut(name, "/")
	if !IsSegment(project) || !IsSegment(job) {
		return "", UsageError("specify the job as PROJECT/JOB, such as infra/site")
	}
	return client.JobPath(project, job), nil
}
