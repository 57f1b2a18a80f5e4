// Package secrets provides the private keys, passwords and tokens of jobs. They come from files,
// programs or the environment, according to the server's settings, or are sealed in the data
// directory:
//
//	secrets.age   all sealed secrets, encrypted by age
//	seal.key      the key that opens them, unless the settings name another place
//
// Both can be used without Volant, too: age -d -i seal.key secrets.age
//
// With PostgreSQL, the content of secrets.age is in the database.
//
// Package settings names the source of each secret. Package projects looks them up for jobs, and
// executor passes them to runs. The values of secret prompts are not kept here: package requests
// stores them with their request.
package secrets
