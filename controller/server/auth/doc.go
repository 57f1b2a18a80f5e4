// Package auth authenticates users and enforces their roles. It manages accounts, sessions,
// tokens, invitations and the audit log.
//
//	Guard       authenticates a request, and refuses what the role does not allow
//	FirstLink   lets the first administrator in
//	Login       checks a name and a password; Begin gives the browser a session
//	Provider    logs users in with OpenID Connect
//	Log         adds to the audit log
//	Run         runs deferred writes, and deletes what has expired
//
// No secret is stored: passwords are hashed, and tokens, sessions and links are kept as digests.
//
// Guard runs before the handlers of ui and api, and puts the caller's model.Permissions into the
// context. Package store filters what is read by them, and requests checks the rights on a job.
// Package directory is the LDAP client.
package auth
