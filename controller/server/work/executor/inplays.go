package executor

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/bootstrap"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/internal/capped"
	"volant/internal/jobenv"
)

// ReleaseInPlays is volant agent release-undo with the logins of the job's plays. It returns the
// sorted hosts on which that has succeeded.
func (e *Executor) ReleaseInPlays(ctx context.Context, s model.RunSpec, p *projects.Project, rollout string) (hosts []string, _ error) {
	script := "{% raw %}" + bootstrap.AgentLine("drop-undo", "--release="+rollout) + "{% endraw %}"
	answers, err := e.runInPlays(ctx, s, p, nil, shellTask(script))
	for _, answer := range answers {
		if strings.Contains(answer.Output, "VOLANT-AGENT") { // the script also succeeds without an agent
			hosts = append(hosts, answer.Host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts), err
}

// shellTask returns the task that runs the template of a script.
func shellTask(script string) jobenv.InspectionTask {
	return jobenv.InspectionTask{Module: "ansible.builtin.shell", Args: map[string]string{"cmd": script}}
}

// runInPlays runs a task as jobenv.Inspect describes, and returns the result of each success.
func (e *Executor) runInPlays(ctx context.Context, s model.RunSpec, p *projects.Project, secrets map[string]string, task jobenv.InspectionTask) ([]jobenv.Inspection, error) {
	s.Options.Plan, s.Options.Verbosity, s.Definition.RevertOnLockout = nil, 0, 0
	cmd, files, err := e.Command(ctx, s, p, secrets)
	if err != nil {
		return nil, err
	}
	cmd.Args = slices.Insert(cmd.Args, 2, "--list-hosts")
	text, _ := json.Marshal(task) // it has only plain fields
	cmd.Env = append(cmd.Env, jobenv.Inspect+"="+files.Add(string(text)), "VOLANT_KEEP_JOURNALS=0")
	out := &capped.Head{Max: MaxListingSize}
	cmd.Stdout, cmd.WaitDelay, cmd.SysProcAttr = out, time.Second, &syscall.SysProcAttr{Setsid: true}
	files.User.Prepare(cmd)
	wait, err := e.Start(cmd, files)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, 5*ListingTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = files.User.Signal(-cmd.Process.Pid, syscall.SIGKILL) }) // it may just have ended
	defer stop()
	_ = wait() // the output shows which hosts have answered
	if out.Buf.Len() == MaxListingSize {
		return nil, model.Errorf("The answers of the hosts are too large.")
	}

	var answers []jobenv.Inspection
	for line := range strings.Lines(out.Buf.String()) {
		var answer jobenv.Inspection
		encoded, isAnswer := strings.CutPrefix(line, jobenv.InspectionMark)
		if isAnswer && json.Unmarshal([]byte(encoded), &answer) == nil {
			answers = append(answers, answer)
		}
	}
	return answers, nil
}
