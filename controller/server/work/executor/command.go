package executor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/project/inventory"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/runspec"
	"volant/internal/jobenv"
)

// Command builds the process of a spec. p has its content, and secrets are the values that were
// sealed with it. Variables, keys and passwords are passed as files in memory.
func (e *Executor) Command(ctx context.Context, s model.RunSpec, p *projects.Project, secrets map[string]string) (*exec.Cmd, *osuser.Files, error) {
	u, userErr := e.Projects.User(s.Project)
	env, err := e.Projects.SpecEnviron(ctx, s, p)
	if err := cmp.Or(userErr, err); err != nil {
		return nil, nil, err
	}
	files, d, c := &osuser.Files{User: u, Volant: true}, runspec.Launched(s), s.Options.Command
	args := append([]string{"playbook"}, d.Playbooks...)
	if c != nil { // a limit also keeps the command off the server itself
		args, d.Limit, d.Diff, d.Forks = []string{"adhoc"}, cmp.Or(d.Limit, "all"), c.Diff, cmp.Or(c.Forks, d.Forks)
	}
	if s.Options.Undo != nil {
		args = undoArgs(s.Options.Undo)
	}
	selection := s.Options
	if s.Options.MakesPlan() {
		args[0] = "plan"
	} else if s.Options.Plan != nil {
		if args, err = e.applyArgs(ctx, &d, &selection, files); err != nil {
			return nil, nil, err
		}
	}
	if s.LeavesHostsPending() || s.Options.Converge.IsForReturnedHosts() {
		required, err := e.narrowToPlanned(ctx, s, &selection)
		if err != nil {
			return nil, nil, err
		}
		env = append(env, jobenv.HostsComeAndGo+"=true", jobenv.RequiredHosts+"="+strings.Join(required, "\n"))
	}
	add := func(name, value string) {
		if value != "" {
			args = append(args, option(name, value)...)
		}
	}
	inventories, err := e.inventoryArgs(ctx, s.Project, &d)
	if err != nil {
		return nil, nil, err
	}
	args = append(args, inventories...)
	limit, names, err := limitOf(d.Limit, selection, files)
	if err != nil {
		return nil, nil, err
	}
	add("--limit", limit)
	if names {
		env = append(env, inventory.HostNamesVariable+"="+limit)
	}
	env = append(env, jobenv.PublicVariables+"="+strings.Join(runspec.PublicVariables(&d), "\n"))
	env = append(env, jobenv.Server+"="+e.Address)
	if s.Options.Undo != nil && s.Options.Parent != nil {
		env = append(env, jobenv.PartOfUndo+"=true")
	}
	if s.Options.LaterInventory != nil {
		env = append(env, jobenv.CombinedCheckout+"=true")
	}
	if in := s.Options.Parent; in != nil && s.Options.Plan != nil && (in.Kind == model.StageWave || in.Kind == model.StageSlice) {
		env = append(env, jobenv.PartOfPlan+"=true")
		if id := runspec.RolloutID(s, in.Pipeline); id != "" && in.Kind == model.StageWave {
			env = append(env, jobenv.Rollout+"="+id)
		}
	}
	if sliced, err := e.hasSiblingSlices(ctx, s); err != nil {
		return nil, nil, err
	} else if sliced {
		env = append(env, jobenv.Slice+"=true")
	}
	if s.Converges() && !s.Options.Limited() && s.Options.Plan == nil {
		hasHosts, err := e.hasConvergedHosts(ctx, s)
		if err != nil {
			return nil, nil, err
		}
		if !hasHosts || s.Options.Check || s.Options.ListVariables != nil { // a plan has its own refusal
			env = append(env, jobenv.MayHaveNoHosts+"=true")
		}
	}
	if s.Options.Converge != nil && !s.Options.Check {
		mode := jobenv.ConvergeGuard
		if d.Converge != nil && d.Converge.RunOnce {
			mode = jobenv.ConvergeAllow
		}
		env = append(env, jobenv.Converge+"="+mode)
	}
	if s.GuardsRunOnce() && s.Options.Plan == nil {
		env = append(env, jobenv.Converge+"="+jobenv.RollbackGuard)
	}
	if s.Rules.StrictCheck {
		env = append(env, "VOLANT_STRICT_CHECK=true")
	}
	add("--tags", strings.Join(d.Tags, ","))
	add("--skip-tags", strings.Join(d.SkipTags, ","))
	if v := runspec.VariantOf(s.Options); !v.IsZero() {
		text, _ := json.Marshal(v) // it has only strings
		env = append(env, record.VariantVariable+"="+string(text))
	}
	secretNames := strings.Join(slices.AppendSeq(slices.Clone(s.Options.SecretAnswers), maps.Keys(d.Secrets)), "\n")
	if s.Options.Verbosity > 0 {
		args = append(args, "-"+strings.Repeat("v", s.Options.Verbosity))
		env = append(env, jobenv.SecretVariables+"="+secretNames)
	} else if secretNames != "" {
		env = append(env, jobenv.UnrecordedVariables+"="+secretNames)
	}
	if hasUnansweredSecret(s) {
		env = append(env, jobenv.UnansweredSecret+"=true")
	}
	if s.Options.Check {
		args = append(args, "--check")
	} else if d.RevertOnLockout > 0 {
		add("--revert-on-lockout", d.RevertOnLockout.String())
	}
	if s.Options.Check || d.Diff {
		args = append(args, "--diff")
	}
	if d.Forks > 0 {
		add("--forks", strconv.Itoa(d.Forks))
	}
	inputs, err := e.inputEnviron(ctx, s, p, files)
	if err != nil {
		return nil, nil, err
	}
	env = append(env, inputs...)
	keys, keysErr := e.keyArgs(ctx, s.Project, &d, files)
	vars, varsErr := e.VarArgs(ctx, s, secrets, files)
	adhoc, adhocErr := adhocArgs(c, secrets, files)
	own, envErr := e.JobEnviron(ctx, s.Project, &d, files)
	cmd := exec.Command(e.Program, slices.Concat(args, keys, vars, adhoc)...) //nolint:noctx,gosec // this program; it outlives the server
	cmd.Dir, cmd.Env = p.Path, slices.Concat(e.Projects.Environ(s.Project), env, own)
	return cmd, files, cmp.Or(keysErr, varsErr, adhocErr, envErr)
}

func (e *Executor) inventoryArgs(ctx context.Context, project string, d *model.Definition) (args []string, _ error) {
	if e.RefreshEnrolled != nil && slices.Contains(d.Inventories, jobs.Enrolled) {
		if err := e.RefreshEnrolled(ctx, project); err != nil {
			return nil, err
		}
	}

	for _, path := range d.Inventories {
		if path == jobs.Enrolled {
			args = append(args, e.EnrolledArgs(project)...)
			continue
		}
		args = append(args, option("--inventory", path)...)
	}
	return args, nil
}

// keyArgs returns the options with the SSH key and the vault passwords.
func (e *Executor) keyArgs(ctx context.Context, project string, d *model.Definition, files *osuser.Files) (args []string, err error) {
	if d.SSHKey != "" {
		key, err := e.Projects.Secret(ctx, project, d.SSHKey)
		if err != nil {
			return nil, err
		}
		args = append(args, "--private-key", files.Add(key+"\n"))
	}
	for _, name := range d.Vault {
		passwords, err := e.Projects.VaultPasswords(ctx, project, name)
		if err != nil {
			return nil, err
		}
		for _, password := range passwords {
			args = append(args, "--vault-id", name+"@"+files.Add(password))
		}
	}
	return args, nil
}

func hasUnansweredSecret(s model.RunSpec) bool {
	for name, prompt := range s.Definition.Prompts {
		if prompt.Secret && !slices.Contains(s.Options.SecretAnswers, name) {
			return true
		}
	}
	return false
}

// VarArgs returns the option with the variables, prompt values and secrets.
func (e *Executor) VarArgs(ctx context.Context, s model.RunSpec, secrets map[string]string, files *osuser.Files) ([]string, error) {
	vars := maps.Clone(s.Definition.ExtraVars)
	for name, prompt := range s.Definition.Prompts {
		if !prompt.Secret {
			continue
		}
		text, ok := secrets[name]
		if !ok && slices.Contains(s.Options.SecretAnswers, name) {
			return nil, model.Errorf("The server restarted before this run started, and the value of the prompt %s was not stored. Request the run again.", name)
		}
		vars[name] = runspec.Literal(text)
	}
	for name, from := range s.Definition.Secrets {
		text, err := e.Projects.Secret(ctx, s.Project, from)
		if err != nil {
			return nil, err
		}
		vars[name] = runspec.Literal(text)
	}
	if len(vars) == 0 {
		return nil, nil
	}
	text, err := json.Marshal(vars)
	return []string{"--extra-vars", "@" + files.Add(string(text))}, err
}

// HostCommand builds a command of volant other than a run, with the inventories and keys of d.
// Its arguments are before, those options, and after.
func (e *Executor) HostCommand(ctx context.Context, p *projects.Project, d *model.Definition, before []string, after ...string) (*exec.Cmd, *osuser.Files, error) {
	u, err := e.Projects.User(p.Name)
	files := &osuser.Files{User: u, Volant: true}
	keys, keysErr := e.keyArgs(ctx, p.Name, d, files)
	own, envErr := e.JobEnviron(ctx, p.Name, d, files)
	if err := errors.Join(err, keysErr, envErr); err != nil {
		return nil, nil, err
	}
	env, _ := e.Projects.AwaitEnviron(ctx, p) // the inventory may do without the requirements
	inventories, err := e.inventoryArgs(ctx, p.Name, d)
	if err != nil {
		return nil, nil, err
	}
	cmd := exec.CommandContext(ctx, e.Program, slices.Concat(before, inventories, keys, after)...) //nolint:gosec // this program
	cmd.Dir, cmd.Env, cmd.WaitDelay = p.Path, slices.Concat(e.Projects.Environ(p.Name), env, own), time.Second
	u.Prepare(cmd)
	return cmd, files, nil
}

// EnrolledArgs returns the options for volant.enrolled: the hosts of the project and, unless it
// has access, the unassigned ones.
func (e *Executor) EnrolledArgs(project string) []string {
	dir := e.Projects.StateDir(project)
	own := filepath.Join(dir, datadir.EnrolledByProject, project+".yml")
	if e.Settings.Current().Projects[project].Access != nil {
		return []string{"--inventory", own}
	}
	args := []string{"--inventory", filepath.Join(dir, datadir.Enrolled)}
	if _, err := os.Lstat(own); err == nil {
		args = append(args, "--inventory", own)
	}
	return args
}
