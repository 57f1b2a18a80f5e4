package reach

import (
	"context"
	"strconv"

	"volant/bootstrap/enrol"
	"volant/controller/project/config"
)

const (
	// minAgentMemory keeps the garbage collector of an agent from running all the time.
	minAgentMemory = 32 << 20
	noLimit        = -1
)

// limits returns the limits of the host's agent.
func (h *Host) limits(ctx context.Context) (enrol.Limits, error) {
	cpus, err := h.agentSetting(ctx, "VOLANT_AGENT_CPUS", "volant_agent_cpus")
	if err != nil {
		return enrol.Limits{}, err
	}
	memory, err := h.agentSetting(ctx, "VOLANT_AGENT_MEMORY", "volant_agent_memory")
	if err != nil {
		return enrol.Limits{}, err
	}
	return agentLimits(cpus, memory)
}

// agentLimits reads the values of agent_cpus and agent_memory.
func agentLimits(cpus, memory string) (l enrol.Limits, err error) {
	switch cpus {
	case "", "auto":
	case "unlimited":
		l.CPUs = noLimit
	default:
		if l.CPUs, err = strconv.Atoi(cpus); err != nil || l.CPUs < 1 {
			return enrol.Limits{}, invalidSetting(cpus, "agent_cpus", "auto, unlimited, or a whole number of at least 1")
		}
	}

	switch memory {
	case "", "auto":
	case "unlimited":
		l.Memory = noLimit
	default:
		if l.Memory, _ = config.ParseSize(memory); l.Memory < minAgentMemory {
			return enrol.Limits{}, invalidSetting(memory, "agent_memory", "auto, unlimited, or a size of at least 32MiB")
		}
	}
	return l, nil
}
