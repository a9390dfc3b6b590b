// Package config has the settings that several commands share: the configuration file (configfile),
// and the flags of plugins (pluginflags), of TLS (tlsflags) and of traces (monitored).
package config
