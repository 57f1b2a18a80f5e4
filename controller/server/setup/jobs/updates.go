package jobs

import (
	"cmp"
	"time"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
)

// DefaultUpdatesAge is the default of updates.max_age. A daily check may be missed once.
const DefaultUpdatesAge = 50 * time.Hour

// Updates is the value of the key updates. That of a job replaces that of the defaults.
type Updates struct {
	On     bool              `yaml:"-"`
	MaxAge yamlfile.Duration `yaml:"max_age" doc:"A host's answer counts as unknown after this time; default: 50h"`
}

// ReadYAML implements yamlfile.Reader.
func (u *Updates) ReadYAML(f *yamlfile.File, n *yaml.Node, name string) {
	type options Updates // without this method
	*u = (Updates{})
	if n.Kind == yaml.MappingNode {
		*u = Updates{On: true, MaxAge: yamlfile.Duration(DefaultUpdatesAge)}
		f.ReadNode(n, (*options)(u), name)
		if u.MaxAge <= 0 {
			f.Wrong(n.Line, n.Column, "%s: max_age must be above zero, such as 8d.", name)
		}
	} else if n.Decode(&u.On) != nil {
		f.Wrong(n.Line, n.Column, "%s must be true, false or options such as {max_age: 8d}.", name)
	}
}

// Age returns how long an answer is valid.
func (u Updates) Age() time.Duration { return cmp.Or(time.Duration(u.MaxAge), DefaultUpdatesAge) }

// CollectsUpdates reports whether the runs of the job ask their hosts about updates. The defaults
// do not make ad hoc commands or a job with steps do so.
func (j *Job) CollectsUpdates() bool { return j.Updates.On && len(j.Playbook) > 0 && j.Adhoc == nil }
