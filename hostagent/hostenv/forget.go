package hostenv

// Forget empties the caches of this package.
func Forget() {
	zones.Lock()
	zones.known = nil
	zones.Unlock()
	roots.Lock()
	roots.pool = nil
	roots.Unlock()
	compiled.Lock()
	clear(compiled.ids)
	compiled.Unlock()
	pythons.Lock()
	pythons.known = nil
	pythons.Unlock()
}
