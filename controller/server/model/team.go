package model

import (
	"encoding/hex"
	"slices"
	"strings"
)

// Team is a set of users. Each source of membership has its own list, so that a provider's group
// cannot be mistaken for a team of the same name.
type Team struct {
	Users []string `yaml:"users"`
	OIDC  []string `yaml:"oidc"` // groups
	LDAP  []string `yaml:"ldap"` // groups, each a distinguished name or a plain name
}

// Has reports whether a user belongs to the team.
func (t Team) Has(u *User) bool {
	if u == nil {
		return false
	}
	return u.InGroup(t.Users) || slices.ContainsFunc(u.Groups, func(group string) bool {
		switch u.Provider {
		case ProviderOIDC:
			return slices.Contains(t.OIDC, group)
		case ProviderLDAP:
			return slices.ContainsFunc(t.LDAP, func(entry string) bool { return IsLDAPGroup(entry, group) })
		}
		return false
	})
}

// Empty reports whether the team cannot have members.
func (t Team) Empty() bool { return len(t.Users)+len(t.OIDC)+len(t.LDAP) == 0 }

// IsLDAPGroup reports whether an entry of server.yml names a directory group. An entry with "=" is
// compared with the whole distinguished name, any other with its first value. Case is ignored.
func IsLDAPGroup(entry, group string) bool {
	switch {
	case !strings.Contains(group, "="):
		return strings.EqualFold(entry, group)
	case !strings.Contains(entry, "="):
		parts := splitDN(group)
		return len(parts) > 1 && strings.EqualFold(entry, parts[1])
	}
	return slices.EqualFunc(splitDN(entry), splitDN(group), strings.EqualFold)
}

// splitDN returns the attribute types and values of a distinguished name in turn, unescaped.
func splitDN(dn string) (parts []string) {
	var part []byte
	for i := 0; i < len(dn); i++ {
		switch c := dn[i]; {
		case c == '\\' && i+1 < len(dn):
			i++
			if b, err := hex.DecodeString(dn[i:min(i+2, len(dn))]); err == nil {
				part = append(part, b...)
				i++
			} else {
				part = append(part, dn[i])
			}
		case c == ',', c == '=' && len(parts)%2 == 0:
			parts, part = append(parts, strings.TrimSpace(string(part))), nil
		default:
			part = append(part, c)
		}
	}
	return append(parts, strings.TrimSpace(string(part)))
}
