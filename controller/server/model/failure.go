package model

import "time"

// FailureKind says which step failed. The values are stored, and appear in the API and in metrics.
type FailureKind string

// The kinds of failures of a project, followed by those of a job.
const (
	FailureFetch         FailureKind = "fetch"         // git cannot get the branch or its submodules
	FailureCommit        FailureKind = "commit"        // the newest commit has no valid volant.yml
	FailureRequirements  FailureKind = "requirements"  // roles, collections or packages cannot be installed
	FailureConfiguration FailureKind = "configuration" // a directory has no valid volant.yml, or the project's user is unusable
	FailureLFS           FailureKind = "lfs"           // the newest commit has files in Git LFS that the server cannot fetch
	FailureInventory     FailureKind = "inventory"     // the last run had no hosts, or lacked a part of its inventory
	FailurePush          FailureKind = "push"          // the run for the last push was rejected
	FailureConvergence   FailureKind = "convergence"   // the hosts of the released revision cannot be listed
	FailureFollow        FailureKind = "follow"        // changes that the job follows wait for a user
	FailureRestore       FailureKind = "restore"       // the release awaits confirmation after a restore; it is derived, not stored
)

// FailureKinds lists all kinds.
var FailureKinds = []FailureKind{FailureFetch, FailureCommit, FailureRequirements, FailureConfiguration, FailureLFS, FailureInventory, FailurePush, FailureConvergence, FailureFollow, FailureRestore}

// Failure is a current problem that keeps a project or a job from running as configured.
type Failure struct {
	Project string      `json:"project"`
	Job     string      `json:"job,omitempty" doc:"Absent if all jobs of the project are affected"`
	Kind    FailureKind `json:"kind" enum:"fetch,commit,requirements,configuration,lfs,inventory,push,convergence,follow,restore"`
	Message string      `json:"message"`
	Commit  string      `json:"commit,omitempty" doc:"The commit that has the problem"`
	Since   time.Time   `json:"since"`
}

// FailuresOf returns the failures of a job and those of its project.
func FailuresOf(all []Failure, project, job string) (out []Failure) {
	for _, f := range all {
		if f.Project == project && (f.Job == "" || f.Job == job) {
			out = append(out, f)
		}
	}
	return out
}

// Summary describes the kind in a few words.
func (k FailureKind) Summary() string {
	return map[FailureKind]string{
		FailureFetch: "fetch failed", FailureCommit: "broken commit", FailureRequirements: "installing requirements failed",
		FailureConfiguration: "configuration error", FailureLFS: "Git LFS files are missing", FailureInventory: "inventory error", FailurePush: "push rejected",
		FailureConvergence: "new hosts cannot be found", FailureFollow: "changes are not followed", FailureRestore: "release not confirmed",
	}[k]
}
