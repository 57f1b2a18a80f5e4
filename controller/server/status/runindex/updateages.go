package runindex

import (
	"cmp"
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// updateCatalog has the stored updates during a transaction.
type updateCatalog struct {
	tx    *store.Tx
	byID  map[uint32]record.Update
	ids   map[record.Update]uint32
	ofRun []uint32 // the IDs of the updates in the record
}

// loadUpdateCatalog reads the stored updates, and adds those of a record.
func loadUpdateCatalog(ctx context.Context, tx *store.Tx, recorded []record.Update) (*updateCatalog, error) {
	byID, err := tx.PackageUpdates(ctx)
	if err != nil {
		return nil, err
	}

	c := &updateCatalog{tx: tx, byID: byID, ids: make(map[record.Update]uint32, len(byID))}
	for id, u := range byID {
		c.ids[u] = id
	}
	for _, u := range recorded {
		id, err := c.idOf(ctx, u)
		if err != nil {
			return nil, err
		}
		c.ofRun = append(c.ofRun, id)
	}
	return c, nil
}

func (c *updateCatalog) idOf(ctx context.Context, u record.Update) (uint32, error) {
	if id, ok := c.ids[u]; ok {
		return id, nil
	}
	id, err := c.tx.AddPackageUpdate(ctx, u)
	if err == nil {
		c.ids[u], c.byID[id] = id, u
	}
	return id, err
}

// apply puts a host's answer into its row.
func (c *updateCatalog) apply(ctx context.Context, row *store.HostUpdates, answer record.HostUpdates) (err error) {
	if answer.Machine != "" {
		if row.Machine != "" && row.Machine != answer.Machine { // the host was rebuilt
			row.Pending = nil
		}
		row.Machine, row.Hostname = answer.Machine, answer.Hostname
	}
	row.At, row.Answers = answer.At, answer.Answers
	if !answer.Answers.Updates.Known {
		return nil
	}

	places := record.Numbers(answer.Pending, record.MaxUpdates)
	unlisted := len(places) > 0 && places[len(places)-1] >= len(c.ofRun)
	if unlisted || len(places) > record.MaxHostUpdates {
		row.Answers = record.UnknownUpdates("the record has an invalid list of updates")
		return nil
	}
	pending := make([]store.PendingUpdate, len(places))
	for i, place := range places {
		pending[i] = store.PendingUpdate{ID: c.ofRun[place], Since: uint32(answer.At.Unix())}
	}
	row.Pending, err = c.continueAges(ctx, row.Pending, pending)
	return err
}

// continueAges gives the updates of a new answer the ages of those that they continue, and sorts
// them.
func (c *updateCatalog) continueAges(ctx context.Context, before, now []store.PendingUpdate) (_ []store.PendingUpdate, err error) {
	byID := func(a, b store.PendingUpdate) int { return cmp.Compare(a.ID, b.ID) }
	slices.SortFunc(now, byID)
	if len(before) == 0 {
		return now, nil
	}

	var added []*store.PendingUpdate
	gone := map[string]store.PendingUpdate{} // by package
	for i := range now {
		for len(before) > 0 && before[0].ID < now[i].ID {
			gone[c.byID[before[0].ID].Package], before = before[0], before[1:]
		}
		if len(before) > 0 && before[0].ID == now[i].ID {
			now[i].Since, before = before[0].Since, before[1:]
		} else {
			added = append(added, &now[i])
		}
	}
	for _, p := range before {
		gone[c.byID[p.ID].Package] = p
	}

	for _, p := range added {
		update := c.byID[p.ID]
		earlier, found := gone[update.Package]
		if !found {
			continue
		}
		keepsAge, security := UpdateSuccession(c.byID[earlier.ID], update)
		if keepsAge {
			p.Since = earlier.Since
		}
		if security != update.Security {
			update.Security = security
			if p.ID, err = c.idOf(ctx, update); err != nil {
				return nil, err
			}
		}
	}
	slices.SortFunc(now, byID)
	return now, nil
}

// UpdateSuccession compares two updates of one package on one host. It returns whether the later
// one has the age of the earlier one, and whether it is a security update.
func UpdateSuccession(earlier, later record.Update) (keepsAge, security bool) {
	switch {
	case later.Installed != earlier.Installed: // the host was upgraded in between
		return false, later.Security
	case later.Version == earlier.Version:
		return true, later.Security || earlier.Security
	case earlier.Security: // the host still lacks that fix, also if the newer version is not marked
		return true, true
	}
	return !later.Security, later.Security // a fix is not as old as the ordinary update before it
}

// machineName identifies a machine. Clones may share a machine ID.
type machineName struct{ machine, hostname string }

// updatesOfOtherNames returns the updates of the job's hosts that are not in a run, on some
// machines. A host may have been renamed, which must not reset its ages.
func (x *indexer) updatesOfOtherNames(ctx context.Context, project, job string, machines []string, inRun map[string]bool) (map[machineName][]store.PendingUpdate, error) {
	if len(machines) == 0 {
		return nil, nil
	}
	rows, err := x.tx.UpdatesOfMachines(ctx, project, job, machines)
	updates := map[machineName][]store.PendingUpdate{}
	for _, row := range rows {
		if !inRun[row.Host] {
			updates[machineName{row.Machine, row.Hostname}] = row.Pending
		}
	}
	return updates, err
}
