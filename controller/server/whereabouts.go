package server

// agentServers is core.Env.AgentServers.
func (s *Server) agentServers() map[string]string {
	if s.relay == nil {
		return nil
	}
	ids := s.cluster.ServersByRelay()
	if len(ids) == 0 {
		return nil
	}
	ids[""] = s.cluster.ID

	servers := s.relay.Whereabouts()
	for host, address := range servers {
		servers[host] = ids[address]
	}
	return servers
}

// agentsMoving is core.Env.AgentsMoving.
func (s *Server) agentsMoving(hosts []string) bool {
	return s.relay != nil && s.relay.Moving(hosts)
}
