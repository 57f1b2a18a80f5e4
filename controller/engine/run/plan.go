package run

import (
	"os"
	"path/filepath"

	"volant/controller/change/plan"
	"volant/internal/py/value"
)

// PlanProject says where the project is, for plans.
func (p *Project) PlanProject() plan.Project {
	where := plan.Project{Dir: p.Dir}
	where.RealDir, _ = filepath.EvalSymlinks(p.Dir) // "" after an error
	for dir := p.Dir; dir != filepath.Dir(dir) && where.Checkout == ""; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, ".git")); err == nil {
			where.Checkout = dir
		}
	}
	for _, setting := range []string{"DEFAULT_ROLES_PATH", "COLLECTIONS_PATHS"} {
		for _, dir := range p.Config.Strings(setting) {
			where.Roots = append(where.Roots, p.Absolute(dir))
			if resolved, err := filepath.EvalSymlinks(p.Absolute(dir)); err == nil && resolved != p.Absolute(dir) {
				where.Roots = append(where.Roots, resolved)
			}
		}
	}
	resolved, _ := filepath.EvalSymlinks(p.EnvironmentDir) // "" after an error
	for _, dir := range []string{p.EnvironmentDir, resolved} {
		if filepath.IsAbs(dir) {
			where.Environment = append(where.Environment, filepath.Join(dir, "roles"), filepath.Join(dir, "collections"), dir)
		}
	}
	return where
}

// VaultPasswords returns the passwords from which the key of a plan is derived. Call Secrets before.
func (p *Project) VaultPasswords() (passwords [][]byte) {
	for _, s := range p.Vault.Secrets() {
		passwords = append(passwords, s.Key)
	}
	return passwords
}

// PlanSources returns what the run is made from. Tasks may change it, so use it before Run.
func (r *Prepared) PlanSources() *plan.Sources {
	p := r.project
	var request []string
	for name := range p.jobVars.All() {
		request = append(request, value.Str(name))
	}
	return &plan.Sources{
		Project: p.PlanProject(), PlaybookDir: p.PlaybookDirs(r.request.Playbooks), Inventory: p.Inventory, Extra: p.Extra,
		Behavior: p.Config.Behavior.String(), Release: p.Release, Lock: p.Lock, RequestVariables: request, HostsComeAndGo: p.HostsComeAndGo(),
		RollsBack: rollsBack(p),
	}
}
