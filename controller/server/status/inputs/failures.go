package inputs

import "volant/controller/report/record"

// A run succeeds on a host despite a failure that is ignored or rescued, but may not have applied
// an input there. It then takes over the earlier value, as it does for a handler that has not run.

// afterFailure is the heldValue.reader of such a value.
const afterFailure = "failure"

// toleratedFailures has the hosts on which a run has ignored or rescued a failure.
type toleratedFailures struct {
	run   *hostReads
	hosts map[string]*record.HostRecap
}

func newToleratedFailures(r *record.Report, run *hostReads) toleratedFailures {
	f := toleratedFailures{run: run, hosts: map[string]*record.HostRecap{}}
	for _, recap := range r.Recaps() {
		if recap.Ignored+recap.Rescued > 0 && !r.Check {
			f.hosts[recap.Host] = recap
		}
	}
	return f
}

// mayHaveMissed reports whether only failed tasks have read an input on a host, or none has and a
// rescue has left tasks out.
func (f toleratedFailures) mayHaveMissed(host string, in input) bool {
	recap := f.hosts[host]
	if recap == nil || isImplied(in) {
		return false
	}
	return f.run.onlyFailed.names(host, in) || (recap.Rescued > 0 && !f.run.has(host, in))
}

// takeOver returns the values that an earlier run has applied to a host, and this one may not have.
func (f toleratedFailures) takeOver(host string, earlier *hostReads) (held []heldValue) {
	if f.hosts[host] == nil {
		return nil
	}
	for _, v := range earlier.ofHost(host, earlier.allValues()) {
		if f.mayHaveMissed(host, v.input) && !earlier.onlyFailed.names(host, v.input) {
			v.reader = afterFailure
			held = append(held, v)
		}
	}
	return held
}
