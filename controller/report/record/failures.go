package record

// Failures separates the errors that failed a host from those that were rescued or ignored.
func (r *Report) Failures() (failures, handled []*Finding) {
	continued := map[string]bool{}
	for _, h := range r.Recaps() {
		continued[h.Host] = h.Failed == 0 && h.Unreachable == 0
	}
	return r.SplitErrors(func(f *Finding, host string) bool { return continued[host] || f.Rescued[host] })
}

// SplitErrors divides copies of Wrong by host. An error can be in both lists, with different hosts.
func (r *Report) SplitErrors(isHandled func(f *Finding, host string) bool) (failures, handled []*Finding) {
	for _, f := range r.Wrong {
		failure, other := *f, *f
		failure.Hosts, other.Hosts = nil, nil
		for _, host := range f.Hosts {
			if isHandled(f, host) {
				other.Hosts = append(other.Hosts, host)
			} else {
				failure.Hosts = append(failure.Hosts, host)
			}
		}
		if len(failure.Hosts) > 0 {
			failures = append(failures, &failure)
		}
		if len(other.Hosts) > 0 {
			handled = append(handled, &other)
		}
	}
	return failures, handled
}
