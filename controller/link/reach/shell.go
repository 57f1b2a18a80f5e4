package reach

import "context"

// AsyncDir is the host's directory for the status of background jobs.
func (h *Host) AsyncDir(ctx context.Context) (string, error) {
	return h.optionText(ctx, "shell", "sh", "async_dir", nil)
}

// RemoteTmp is the host's directory for the temporary files of tasks.
func (h *Host) RemoteTmp(ctx context.Context) (string, error) {
	return h.optionText(ctx, "shell", "sh", "remote_tmp", nil)
}
