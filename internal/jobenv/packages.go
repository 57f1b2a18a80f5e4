package jobenv

// PackageVersions is the environment variable with the path of a file that has a versions.Handover
// as JSON. It is set for the waves of a rollout whose plan has packages, and for the runs that
// release or spread a planned revision.
const PackageVersions = "VOLANT_PACKAGE_VERSIONS"

// Inspect is the environment variable with the path of a file that has an InspectionTask as JSON.
// --list-hosts then runs it once in each play, and prints InspectionMark and an Inspection as JSON
// for each success.
const (
	Inspect        = "VOLANT_INSPECT_HOSTS"
	InspectionMark = "inspection: "
)

// InspectionTask is a task that reads the state of a host.
type InspectionTask struct {
	Module string            `json:"module"`           // its full name
	Args   map[string]string `json:"args"`             // templates
	Become bool              `json:"become,omitempty"` // if the play does
}

// Inspection is the result of that task on a host.
type Inspection struct {
	Host     string   `json:"host"`
	Output   string   `json:"output"`             // of a script
	Problems []string `json:"problems,omitempty"` // of a baseline
}
