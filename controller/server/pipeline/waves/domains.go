package waves

import (
	"fmt"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
)

const maxDomainName = 200 // bytes

// Domains returns the failure domains for Split. listed has the domains of each host of the inventory
// that has any, as `volant inventory --domains` prints them. Each of hosts may have at most one.
// Errors are model.UserError.
func Domains(by string, listed map[string][]string, hosts []string) (map[string]string, error) {
	domain := map[string]string{}
	for _, h := range slices.Sorted(slices.Values(hosts)) {
		switch list := listed[h]; {
		case len(list) == 0:
		case len(list) > 1:
			return nil, model.UserError(fmt.Sprintf("The host %.100q is in several failure domains of %s: %.100q and %.100q.", h, by, list[0], list[1]))
		case len(list[0]) > maxDomainName || list[0] != record.Cell(list[0]):
			return nil, model.UserError(fmt.Sprintf("The %s of the host %.100q is not a name of at most %d printable characters.", by, h, maxDomainName))
		default:
			domain[h] = list[0]
		}
	}
	if len(domain) == 0 && len(hosts) > 0 {
		return nil, noDomains(by)
	}
	return domain, nil
}

func noDomains(by string) error {
	return model.UserError(fmt.Sprintf("The rollout has by: %s, but none of its hosts has this inventory variable or is in a child group of this group.", by))
}
