package playbookcmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/change/versions"
	"volant/controller/engine/health"
	"volant/controller/engine/run"
	"volant/controller/project/union"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/jobenv"
	"volant/internal/plural"
)

// maxHandover bounds the file of jobenv.PackageVersions.
const maxHandover = 256 << 20

// trackPackages has a plan preview the versions of packages, and an apply or a server's run of a
// release fix them.
func (p *runner) trackPackages(r *run.Request) error {
	handover, err := p.readHandover()
	if err != nil {
		return fmt.Errorf("reading %s: %w", jobenv.PackageVersions, err)
	}
	if r.Plan == nil && p.applying == nil && (handover == nil || r.Check) {
		return nil
	}
	downloads := p.Config.Int("VOLANT_MAX_PACKAGE_DOWNLOADS")
	if downloads < 1 {
		return fmt.Errorf("max_package_downloads must be at least 1, not %d", downloads)
	}
	r.Packages = run.NewPackages(p.PlanProject(), downloads, handover)
	r.RecordVersions = p.recording.Line
	return nil
}

// readHandover returns nil unless a server has passed one.
func (p *runner) readHandover() (*versions.Handover, error) {
	path, _ := p.Getenv(jobenv.PackageVersions)
	if path == "" {
		return nil, nil
	}
	_ = os.Unsetenv(jobenv.PackageVersions) // a task may start volant, which does not have the file
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // only read
	text, err := io.ReadAll(io.LimitReader(f, maxHandover))
	if err != nil {
		return nil, err
	}
	return versions.Decode(text)
}

// downloadForRollout has all hosts of a rollout download their packages before its first wave. It
// checks them, because only their tasks say how to connect and which repositories to use.
func (p *runner) downloadForRollout(ctx context.Context, u *union.Union, r run.Request, key *plan.Key) error {
	if r.Packages.Handover == nil || len(r.Packages.Handover.Download) == 0 {
		return nil
	}
	hosts, check := r.Packages.Handover.Download, plan.NewCollector(p.recording.Secrets())
	r.Plan, r.Hold, r.Ledger = check, plan.NewHold(p.applying.plan, key, p.PlanProject()), plan.NewLedger()
	r.Check, r.Diff, r.Changes, r.Inputs, r.Limit = true, true, nil, nil, ""
	r.RevertOnLockout, r.Health = 0, health.Playbooks{} // as in checkAgain
	defer p.NewEngine()
	prepared, err := p.Prepare(ctx, u, r, nil)
	if err != nil {
		return err
	}
	defer prepared.Close()
	if err := p.staleInputs(key, prepared.PlanSources()); err != nil {
		return err
	}
	p.Inventory.Only(hosts)
	r.Hold.Select(hosts)
	r.Ledger.Follow(r.Hold, false, nil)
	if err := prepared.Check(ctx); err != nil {
		return err
	}

	p.Display.Print("Downloading the planned packages on "+plural.Count(len(hosts), "host")+".", "")
	if _, err := p.runCheck(ctx, prepared, check, key); err != nil {
		return err
	}
	defer prepared.ReleasePackages(ctx)
	succeeded, failed := r.Packages.Downloads()
	if len(failed) > 0 {
		return staleWith("Resolve this and resume the rollout, or cancel it.", downloadFailures(failed))
	}
	if missed := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return succeeded[host] }); len(missed) > 0 {
		p.Display.Warn(events.Warning{Msg: "These hosts were not reached or have failed the check, so they download their packages in their wave: " +
			record.Cell(strings.Join(missed, ", "))})
	}
	return nil
}

// downloadFailures returns a sentence for each reason, given the reasons by host.
func downloadFailures(reasons map[string]string) (sentences []string) {
	hosts := map[string][]string{}
	for _, host := range slices.Sorted(maps.Keys(reasons)) {
		hosts[reasons[host]] = append(hosts[reasons[host]], host)
	}
	for _, reason := range slices.Sorted(maps.Keys(hosts)) {
		sentences = append(sentences, "on "+strings.Join(hosts[reason], ", ")+", "+reason)
	}
	return sentences
}
