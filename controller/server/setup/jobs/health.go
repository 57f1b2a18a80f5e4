package jobs

import (
	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
)

// Health returns the playbooks of the keys verify, drain and undrain.
func (j *Job) Health() model.HealthPlaybooks {
	return model.HealthPlaybooks{Verify: j.Verify.Value, Drain: j.Drain.Value, Undrain: j.Undrain.Value}
}

// HealthScan returns the input for a scan of those playbooks.
func (j *Job) HealthScan() Scan {
	return Scan{Playbooks: j.Health().HealthPaths(), Vars: j.Vars, LacksVariables: true}
}

// checkHealth checks verify, drain and undrain. An empty value turns off a default. n is the job's
// node.
func (j *Job) checkHealth(f *yamlfile.File, dir string, n *yaml.Node) {
	for key, p := range map[string]yamlfile.At[string]{"verify": j.Verify, "drain": j.Drain, "undrain": j.Undrain} {
		if why := inside(dir, p.Value); p.Value != "" && why != "" {
			f.Wrong(p.Line, p.Column, "The %s playbook %s of the job %s %s.", key, p.Value, j.Name, why)
		}
	}
	switch drains, undrains := j.Drain.Value != "", j.Undrain.Value != ""; {
	case drains && !undrains:
		f.Wrong(n.Line, n.Column, "Job %s: drain requires undrain, which returns a host to service.", j.Name)
	case undrains && !drains:
		f.Wrong(n.Line, n.Column, "Job %s: undrain requires drain, because it runs only on drained hosts.", j.Name)
	}
}
