package jobs

import (
	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
)

// Watch is the value of the key watch. That of a job replaces that of the defaults.
type Watch struct {
	On   bool `yaml:"-"`
	Root bool `yaml:"root" doc:"Runs install a watcher that can read what only root can"`
}

// ReadYAML implements yamlfile.Reader.
func (w *Watch) ReadYAML(f *yamlfile.File, n *yaml.Node, name string) {
	type options Watch // without this method
	*w = (Watch{})
	if n.Kind == yaml.MappingNode {
		w.On = true
		f.ReadNode(n, (*options)(w), name)
	} else if n.Decode(&w.On) != nil {
		f.Wrong(n.Line, n.Column, "%s must be true, false or {root: true}.", name)
	}
}

// Model returns nil for a job that is not watched.
func (w Watch) Model() *model.Watch {
	if !w.On {
		return nil
	}
	return &model.Watch{Root: w.Root}
}
