package requests

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/executor"
	"volant/internal/jobenv"
)

// Listed is what --list-hosts says about a spec without hosts of its own.
type Listed struct {
	Hosts   []string // that the plays select
	Serial  bool     // a play has serial
	Static  bool     // only the project's files and enrollments can change the inventory
	Sources string   // as in model.VisibleHosts
	// Inventory has the digests of the variables that were asked for. It may be nil.
	Inventory *record.Listing
	// Failed says with an error that the request was admitted, and the listing itself has failed.
	Failed bool
}

// ListInventory lists the hosts and the inventory of a spec that a trigger might request.
func (rs *Service) ListInventory(ctx context.Context, s model.RunSpec, variables []string) (l Listed, _ error) {
	q, err := rs.NewRequest(s, nil)
	if err != nil {
		return l, err
	}
	spec, p, err := rs.Admit(ctx, q)
	if err != nil {
		return l, err
	}

	spec.Options.ListVariables = append([]string{record.AddressVariable}, variables...)
	text, err := rs.listOutput(ctx, q, spec, p, false)
	if refusal := model.Refusal(err); refusal != "" {
		return Listed{Failed: ctx.Err() == nil}, model.Errorf("The hosts of the released revision are unknown. %s", refusal)
	}
	if err != nil {
		return l, err
	}

	if l, err = parseListed(text); err != nil {
		return l, err
	}

	if spec.FollowsInventory() {
		l.Sources = rs.Executor.InventoryDigest(p, spec.Definition)
	}
	sources := spec.Definition.Inventories
	l.Static = len(sources) > 0 && rs.Projects.StaticInventory(p, model.Without(sources, []string{jobs.Enrolled}))
	return l, nil
}

// parseListed returns the fields of Listed that the output of a listing has.
func parseListed(text string) (l Listed, err error) {
	for line := range strings.SplitSeq(text, "\n") {
		l.Serial = l.Serial || line == jobenv.SerialMark
		if inventory, ok := strings.CutPrefix(line, jobenv.ListingMark); ok {
			l.Inventory = &record.Listing{}
			if err := json.Unmarshal([]byte(inventory), l.Inventory); err != nil {
				return l, fmt.Errorf("reading the listed inventory: %w", err)
			}
		}
	}

	l.Hosts, err = executor.ParseHosts(bufio.NewScanner(strings.NewReader(text)))
	return l, err
}
