package system

import (
	"context"
	"os"
	"strings"
)

// invocationLinks is the prefix of the links whose targets identify the last start of each service.
const invocationLinks = "/run/systemd/units/invocation:"

// StillUp returns those units of the system's manager that were up, are up now, and, if they are
// services, have not been started again. They have no ports. In doubt a unit is left out.
//
// It sends systemd one request, whereas ReadServices takes several milliseconds for each unit.
func StillUp(ctx context.Context, earlier []ServiceStatus) (up []ServiceStatus) {
	if len(earlier) == 0 || !systemdRuns() {
		return nil
	}
	out, err := query(ctx, "systemctl", "list-units", "--plain", "--no-legend", "--no-pager", "--full", "--state=active")
	if err != nil {
		return nil
	}
	return stillUp(earlier, out, invocationLinks)
}

func stillUp(earlier []ServiceStatus, unitList, links string) (up []ServiceStatus) {
	active, exited := map[string]bool{}, map[string]bool{}
	for _, line := range lines(unitList) {
		if columns := strings.Fields(line); len(columns) > 3 {
			active[columns[0]] = columns[2] == "active"
			exited[columns[0]] = columns[3] == "exited"
		}
	}

	for _, s := range earlier {
		unit := UnitFileName(s.Name)
		lostProcess := s.Unit.Resident && exited[unit] // the unit of an init script stays active
		if !s.Up() || OfUser(s.Name) || !active[unit] || lostProcess {
			continue
		}
		invocation, err := os.Readlink(links + unit)
		sameStart := err == nil && invocation == s.Unit.Invocation
		if sameStart || IsTrigger(s.Name) {
			s.Ports = nil
			up = append(up, s)
		}
	}
	return up
}
