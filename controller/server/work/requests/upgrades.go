package requests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/transaction"
	"volant/wire"
)

// hostPackage identifies a package on a host.
type hostPackage struct{ host, name string }

// KeptUpgrades returns a message that names the recorded upgrades of later runs that a
// rollback has not reversed. It is "" if there are none, or q is not a rollback.
func (rb Rollbacks) KeptUpgrades(ctx context.Context, q *model.Request) (string, error) {
	if !q.Options.RollsBack() {
		return "", nil
	}
	ctx = model.Unrestricted(ctx)
	later, laterErr := rb.requestsSinceRelease(ctx, q)
	present, err := rb.hostsOf(ctx, q)
	if err := errors.Join(laterErr, err); err != nil {
		return "", err
	}

	changed := map[hostPackage]transaction.Change{}
	for _, other := range later {
		restores := revision.ID(other.RunSpec) == q.Options.Rollback.Revision
		if err := rb.trackPackages(ctx, changed, other, restores); err != nil {
			return "", err
		}
	}

	hosts, versions := map[string]bool{}, map[string]bool{}
	for p, c := range changed {
		hasLeft := len(present) > 0 && !present[p.host]
		isReplaced := c.Old != "" && c.New != "" && c.Old != c.New
		if isReplaced && !hasLeft {
			hosts[p.host] = true
			versions[fmt.Sprintf("%.200s", record.Cell(c.String()))] = true
		}
	}
	if len(hosts) == 0 {
		return "", nil
	}
	return fmt.Sprintf("The rollback has not reversed the recorded upgrades on %s: %s. "+
		"If volant ask shows that they are still installed, downgrade them yourself, or release fixed versions.",
		model.HostList(slices.Sorted(maps.Keys(hosts))), model.HostList(slices.Sorted(maps.Keys(versions)))), nil
}

// requestsSinceRelease returns the first requests that may have changed hosts since the release of
// a rollback, followed by the rollback's own.
func (rb Rollbacks) requestsSinceRelease(ctx context.Context, q *model.Request) ([]*model.Request, error) {
	after := *q
	for release := q; release != nil && release.Options.RollsBack(); { // repeating one reverses no more
		after.ID = release.Options.Rollback.Release
		var err error
		if release, err = rb.DB.Request(ctx, after.ID); err != nil {
			return nil, err
		}
	}
	earlier, earlierErr := rb.DB.ChangingRequestsAfter(ctx, &after, maxExaminedRequests)
	earlier = slices.DeleteFunc(earlier, func(other *model.Request) bool { return other.ID >= q.ID })

	after.ID = q.ID - 1
	own, err := rb.DB.ChangingRequestsAfter(ctx, &after, maxExaminedRequests)
	return append(earlier, own...), errors.Join(earlierErr, err)
}

// trackPackages merges the package changes of a request into changed. One that restores the
// earlier release removes its packages from there.
func (rb Rollbacks) trackPackages(ctx context.Context, changed map[hostPackage]transaction.Change, q *model.Request, restores bool) error {
	if parent := q.Options.Parent; parent != nil {
		state, err := rb.DB.PipelineState(ctx, parent.Pipeline)
		if err != nil || state == model.PipelineRolledBack { // it would have failed if an upgrade stayed
			return err
		}
		// A patch job installs new versions without a new revision.
		unreleased := q.Options.Rollback == nil && state != model.PipelineSucceeded
		restores = restores && !unreleased
	}
	changes, err := rb.History.ChangesOf(ctx, q.Run)
	if errors.Is(err, store.ErrUnavailable) {
		return err
	}
	if err != nil { // the record may have been deleted
		return ctx.Err()
	}

	for _, h := range changes.Hosts {
		for _, c := range RecordedPackages(h.Steps) {
			p := hostPackage{h.Name, c.Name}
			if restores {
				delete(changed, p)
				continue
			}
			if first, found := changed[p]; found {
				c.Old = first.Old
			}
			changed[p] = c
		}
	}
	return nil
}

// NoteKeptUpgrades gives a request that ends without another error the result of KeptUpgrades.
func NoteKeptUpgrades(q *model.Request, message string) {
	if message != "" && q.Error == "" {
		q.Cause, q.Error = model.CauseUpgradesKept, message
	}
}

// RecordedPackages returns what some steps have done to named packages.
func RecordedPackages(steps []change.Step) (changes []transaction.Change) {
	for _, step := range steps {
		for _, c := range step.Changes {
			isNamed := c.Name != "" && c.Name != "*"
			isRPMKey := strings.HasPrefix(c.Name, "gpg-pubkey")
			if c.Kind == wire.ChangePackage && isNamed && !isRPMKey {
				changes = append(changes, transaction.Change{Name: c.Name, Old: versionIn(c.Before), New: versionIn(c.After)})
			}
		}
	}
	return changes
}

// versionIn returns the version in a recorded state such as "1.2, held", or "" if it has none.
func versionIn(state string) string {
	if state == "configuration files only" {
		return ""
	}
	version, _, _ := strings.Cut(state, ",")
	return version
}
