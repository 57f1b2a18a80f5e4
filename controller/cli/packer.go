package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"volant/internal/lazyregexp"
)

// packerVariable matches the variable that Packer's Ansible provisioners pass with -e.
var packerVariable = lazyregexp.New(`(?:^|[\s{,"'])packer_builder_type["']?\s*[=:]`)

// DetectPacker notes whether Packer has started the run, directly or through a shell provisioner.
// extraVars are the values of -e. Call it before Configure.
func (p *Process) DetectPacker(extraVars []string) {
	builder, _ := p.Getenv("PACKER_BUILDER_TYPE")
	p.buildsImage = builder != "" || slices.ContainsFunc(extraVars, packerVariable.MatchString)
}

// prepareImageBuild changes the defaults of a run that Packer has started, so that no key or other
// file gets into the image. With ansible-local, this machine is the image.
func (p *Session) prepareImageBuild() error {
	if !p.buildsImage {
		return nil
	}
	if p.scratch == "" {
		dir, err := os.MkdirTemp("", "volant-packer-")
		if err != nil {
			return fmt.Errorf("creating a directory for the state of this run: %w", err)
		}
		p.scratch = dir
	}

	p.BuildsImage = true
	if !p.Config.IsSet("VOLANT_STATE_DIR") {
		p.Config.Override("VOLANT_KEEP_JOURNALS", int64(0), "Packer") // the run cannot be resumed
	}
	for name, value := range map[string]string{
		"VOLANT_AGENT":            "transient",
		"VOLANT_KEEP_CONNECTIONS": "no",
		"VOLANT_STATE_DIR":        filepath.Join(p.scratch, "state"),
		"VOLANT_CACHE_DIR":        filepath.Join(p.scratch, "cache"),
	} {
		if !p.Config.IsSet(name) {
			p.Config.Override(name, value, "Packer")
		}
	}
	return nil
}

func (p *Process) removeScratch() {
	if p.scratch == "" {
		return
	}
	if err := os.RemoveAll(p.scratch); err != nil {
		p.Warn("Cannot remove the state of this run: " + err.Error())
	}
}
