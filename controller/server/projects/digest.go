package projects

import "context"

// SecretDigest identifies the present value of a secret without revealing it.
func (s *services) SecretDigest(ctx context.Context, project, name string) (string, error) {
	digest, err := s.secrets.Digest(ctx, project, name)
	return digest, secretError(project, name, err)
}
