package jobenv

// PackageVersions is the environment variable with the path of a file that has a versions.Handover
// as JSON. It is set for the waves of a rollout whose plan has packages, and for the runs that
// release or spread a planned revision.
const PackageVersions = "VOLANT_PACKAGE_VERSIONS"

// Inspect is the environment variable with the path of a file that has the template of a shell
// script. --list-hosts then runs it once in each play, and prints InspectionMark and an Inspection
// as JSON for each success.
const (
	Inspect        = "VOLANT_INSPECT_HOSTS"
	InspectionMark = "inspection: "
)

// Inspection is the output of that script on a host.
type Inspection struct {
	Host   string `json:"host"`
	Output string `json:"output"`
}
