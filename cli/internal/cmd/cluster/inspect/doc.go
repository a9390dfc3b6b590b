// Package inspect has the commands that print the state of a cluster: status, cluster status,
// cluster health and cluster members.
package inspect
