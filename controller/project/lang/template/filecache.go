package template

import (
	"sync"
	"sync/atomic"

	"volant/internal/fileid"
	"volant/internal/source"
)

const (
	maxCachedFile  = 256 << 10
	maxCachedFiles = 16 << 20 // bytes that a run caches, including replaced versions
)

// fileCache keeps the content of templates and of the files of lookups, which each host reads again.
type fileCache struct {
	files sync.Map // *cachedFile by path
	size  atomic.Int64
}

type cachedFile struct {
	id   fileid.ID
	data []byte
}

// read is source.Read for content that the caller does not change.
func (c *fileCache) read(done <-chan struct{}, path string) ([]byte, error) {
	id := fileid.Stat(path)
	if f, ok := c.files.Load(path); ok && f.(*cachedFile).id == id {
		return f.(*cachedFile).data, nil
	}
	settled := id.Settled()
	data, err := source.Read(done, path, maxFile)
	size := int64(len(data))
	regular := size > 0 && size == id.Size // not so for pipes, /proc and /sys
	if err == nil && settled && regular && size <= maxCachedFile && c.size.Add(size) <= maxCachedFiles {
		c.files.Store(path, &cachedFile{id, data[:size:size]})
	}
	return data, err
}
