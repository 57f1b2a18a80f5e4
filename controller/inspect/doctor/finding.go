package doctor

// Status is the verdict about a feature. A status other than Unknown needs evidence.
type Status string

// The verdicts.
const (
	Works         Status = "works"
	Slow          Status = "slow"
	Limited       Status = "limited"
	Unavailable   Status = "unavailable"
	Unknown       Status = "unknown"
	NotApplicable Status = "n/a"
)

// Finding is the verdict about one feature on a host. Equal hosts differ only in Detail.
type Finding struct {
	Feature string `json:"feature"`
	Status  Status `json:"status"`
	Summary string `json:"summary"`
	Detail  string `json:"detail,omitempty"` // what the host said
	Remedy  string `json:"remedy,omitempty"`
}

func verdict(status Status, summary string) Finding { return Finding{Status: status, Summary: summary} }

func (f Finding) because(detail string) Finding {
	f.Detail = detail
	return f
}

func (f Finding) fix(remedy string) Finding {
	f.Remedy = remedy
	return f
}

// method is how runs would manage a host.
type method int

const (
	methodUnknown method = iota
	methodResident
	methodTransient
	methodAgentless
	methodUnreachable // runs fail there
)

// diagnosis derives the findings of one host.
type diagnosis struct {
	*Observations
	method method
}

// Diagnose returns a finding for each feature.
func Diagnose(o *Observations) []Finding {
	d := diagnosis{Observations: o}
	var agent Finding
	d.method, agent = d.agent()
	named := func(feature string, f Finding) Finding {
		f.Feature = feature
		return f
	}
	return []Finding{
		named("agent", agent),
		named("reboot", d.ifResident(NotApplicable, d.reboot)),
		named("udp", d.ifResident(NotApplicable, d.udp)),
		named("become", d.become()),
		named("python", d.python()),
		named("undo", d.ifResident(Unavailable, d.undo)),
		named("lockout", d.ifResident(Unavailable, d.lockout)),
		named("watch", d.ifResident(Unavailable, d.watch)),
		named("fips", d.fips()),
	}
}

// ifResident returns the finding of a feature of resident agents. without is its status on other
// hosts.
func (d diagnosis) ifResident(without Status, finding func() Finding) Finding {
	switch d.method {
	case methodResident:
		return finding()
	case methodUnknown:
		return verdict(Unknown, "The agent's program was not tried.")
	default:
		return verdict(without, "Needs a resident agent.")
	}
}

// policy names a security policy that may treat a service of systemd differently from a login, or
// returns "".
func (d diagnosis) policy() string {
	if d.Survey.First("fapolicyd") != "" {
		return "fapolicyd"
	}
	if d.Survey.First("selinux") == "enforcing" {
		return "SELinux"
	}
	return ""
}
