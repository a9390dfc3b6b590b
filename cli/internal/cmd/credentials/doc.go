// Package credentials has the commands that make or keep credentials: user, token, role, access,
// context and certs.
package credentials
