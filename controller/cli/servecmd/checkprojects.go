//go:build linux && !portable

package servecmd

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/osuser"
	"volant/internal/lfs"
)

// sourceWarnings describes what keeps the projects of a server.yml from running, and what starts
// their jobs although it may not be meant to. It reads the current checkouts, and fetches nothing.
func sourceWarnings(set *settings.Settings, dataDir string) (out []string) {
	for _, name := range slices.Sorted(maps.Keys(set.Projects)) {
		p := set.Projects[name]
		dir := p.Path
		if p.Git != "" {
			dir = currentCheckout(dataDir, name, p)
		}
		f, errs, err := jobs.Read(filepath.Join(dir, string(p.Directory)))
		isValid := err == nil && len(errs) == 0
		if isValid {
			out = append(out, promptWarnings(f)...)
		}
		if err := lfs.Find(dir); err != nil {
			out = append(out, fmt.Sprintf("The project %s does not run: %s.", name, err))
		}
		if p.Git != "" && p.Poll == 0 && p.Webhook == "" && isValid && hasPushJob(f) {
			out = append(out, fmt.Sprintf("The project %s is fetched every minute, so its jobs with push start without a sync. "+
				"Set poll to confirm that, or remove push from those jobs.", name))
		}
	}
	return out
}

// promptWarnings describes the prompts whose names keep the server from repeating a job's runs.
func promptWarnings(f *jobs.File) (out []string) {
	for _, j := range f.Jobs {
		repeats := j.Converge.On || j.Remediate.On || j.Watch.On
		for _, name := range j.PromptNames() {
			if repeats && j.Prompts[name].Declared != "" {
				out = append(out, fmt.Sprintf("The prompt %s of the job %s has the name of a secret, so its answer is not kept. "+
					"converge, remediate and watch cannot repeat a run that has one. Move it to the job's secrets, or rename it.", name, j.Name))
			}
		}
	}
	return out
}

// directoryWarnings is for a project that is checked by itself. A Git LFS pointer is no error
// there, since the directory may be a checkout in CI.
func directoryWarnings(f *jobs.File) []string {
	out := promptWarnings(f)
	if err := lfs.Find(filepath.Dir(f.Path)); err != nil {
		out = append(out, fmt.Sprintf("The project does not run from this directory: %s.", err))
	}
	return out
}

func currentCheckout(dataDir, name string, p settings.Project) string {
	if p.User != "" {
		if u, err := osuser.Find(p.User); err == nil { // otherwise its files cannot be read either
			dataDir = u.StateDir()
		}
	}
	return projects.CurrentCheckout(dataDir, name)
}

func hasPushJob(f *jobs.File) bool {
	return slices.ContainsFunc(f.Jobs, func(j *jobs.Job) bool { return j.Push != "" })
}
