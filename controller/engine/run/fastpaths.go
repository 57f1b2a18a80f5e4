package run

// fastPaths reports whether the run may use native modules, warm processes, caches and read-ahead.
func (p *Project) fastPaths() bool { return p.Config.Bool("VOLANT_FAST_PATHS") }

// fastPath reports whether the fast path with this setting is on.
func (p *Project) fastPath(setting string) bool { return p.fastPaths() && p.Config.Bool(setting) }
