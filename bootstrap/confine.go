package bootstrap

// Confined reports whether traffic to the agent has to stay inside SSH. listen is the setting
// agent_listen, in which an address is the user's request for UDP.
func (d Destination) Confined(listen string) bool {
	return listen == "none" || (listen == "" && d.ConfinedBy != "")
}

// Destination returns where this login has led.
func (c *Client) Destination() Destination { return c.to }

// confine tells the agent if this login needs no port.
func (c *Client) confine(e *Enrolment) {
	e.Confined = e.Listen == "" && c.to.Confined(e.Listen)
	// Closing the port restarts the agent. If a run reaches one agent both directly and through a
	// proxy, its two links would otherwise keep breaking each other.
	e.KeepPort = e.Confined && e.Met.Boot != ""
}

// hidePort removes the port that an agent has for other controllers, if this one must not use it.
func (c *Client) hidePort(e *Enrolment, info *AgentInfo) {
	if c.to.Confined(e.Listen) {
		info.Port, info.DialAddress = 0, ""
	}
}
