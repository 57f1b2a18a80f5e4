package grouped

import "testing"

func TestConnectionErrorsThatDifferInTheAddressAreOneGroup(t *testing.T) {
	const prefix = "Failed to connect to the host via ssh: ssh: connect to host "
	var g groups
	g.add("web1", result{status: unreachable, text: prefix + "192.0.2.1 port 22: Connection refused"})
	g.add("web2", result{status: unreachable, text: prefix + "192.0.2.2 port 22: Connection refused"})
	g.add("web3", result{status: unreachable, text: prefix + "192.0.2.3 port 22: No route to host"})
	for i, want := range []string{"HOST: Connection refused", "192.0.2.3 port 22: No route to host"} {
		if got := g.sorted()[i].text; got != prefix+want {
			t.Errorf("got %q, want %q", got, prefix+want)
		}
	}
}

func TestConnectionErrorsOfDelegatesKeepTheirAddress(t *testing.T) {
	const prefix = "Failed to connect to the host via ssh: ssh: connect to host "
	var g groups
	g.add("web1", result{status: unreachable, delegated: true, text: prefix + "192.0.2.1 port 22: Connection refused"})
	g.add("web2", result{status: unreachable, delegated: true, text: prefix + "192.0.2.2 port 22: Connection refused"})
	if got := len(g.sorted()); got != 2 {
		t.Errorf("got %d groups, want one for each address", got)
	}
}
