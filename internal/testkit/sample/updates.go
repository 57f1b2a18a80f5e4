package sample

import (
	"time"

	"volant/controller/report/record"
)

// HostUpdates is what a host says about its updates. Its answers are known unless Unknown is set.
type HostUpdates struct {
	Host     string
	Machine  string // the host's name if empty
	Updates  []record.Update
	Reboot   []string
	Services []string
	Unknown  string // the reason

	SecurityUnknown string // the reason, if only that answer is unknown
}

// Updates returns the lines of a run that has asked hosts about their updates at a time. allHosts
// is as in record.Updates.
func Updates(at time.Time, allHosts bool, hosts ...HostUpdates) []record.Line {
	const hostsPerLine = 100
	lines := []record.Line{&record.Updates{AllHosts: allHosts}}
	places := map[record.Update]int{}
	var line *record.Updates
	for i, h := range hosts {
		if i%hostsPerLine == 0 {
			line = &record.Updates{First: len(places)}
			lines = append(lines, line)
		}
		var pending []int
		for _, u := range h.Updates {
			place, known := places[u]
			if !known {
				place = len(places)
				places[u], line.Updates = place, append(line.Updates, u)
			}
			pending = append(pending, place)
		}
		line.Hosts = append(line.Hosts, h.answer(at, record.Ranges(pending)))
	}
	return lines
}

func (h HostUpdates) answer(at time.Time, pending string) record.HostUpdates {
	if h.Unknown != "" {
		return record.HostUpdates{Host: h.Host, At: at, Answers: record.UnknownUpdates(h.Unknown)}
	}
	if h.Machine == "" {
		h.Machine = h.Host
	}
	known := record.UpdateAnswer{Known: true}
	return record.HostUpdates{
		Host: h.Host, At: at, Machine: h.Machine, Hostname: h.Machine, Pending: pending,
		Answers: record.UpdateAnswers{
			Updates: known, Security: record.UpdateAnswer{Known: h.SecurityUnknown == "", Reason: h.SecurityUnknown},
			Reboot: record.UpdateAnswer{Known: true, Details: h.Reboot}, Services: record.UpdateAnswer{Known: true, Details: h.Services},
		},
	}
}
