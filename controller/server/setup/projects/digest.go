package projects

import (
	"context"
	"crypto/sha256"
	"time"
)

// SecretDigest identifies the present value of a secret without revealing it.
func (s *services) SecretDigest(ctx context.Context, project, name string) (string, error) {
	digest, err := s.secrets.Digest(ctx, project, name)
	return digest, secretError(project, name, err)
}

// AnswersDigest is secrets.Store.AnswersDigest.
func (s *services) AnswersDigest(project, text string) (string, error) {
	return s.secrets.AnswersDigest(project, text)
}

// SecretOutputChanged is secrets.Store.OutputChanged.
func (s *services) SecretOutputChanged(name string) time.Time { return s.secrets.OutputChanged(name) }

// KeptSecrets is secrets.Store.Kept.
func (s *services) KeptSecrets(project, job string) (map[string]string, error) {
	return s.secrets.Kept(project, job)
}

// KeepSecrets is secrets.Store.Keep.
func (s *services) KeepSecrets(ctx context.Context, project, job string, digests map[string]string) error {
	return s.secrets.Keep(ctx, project, job, digests)
}

// SealedVersion is secrets.Store.SealedVersion.
func (s *services) SealedVersion() [sha256.Size]byte { return s.secrets.SealedVersion() }
