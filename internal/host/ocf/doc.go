// Package ocf has what the OCF Resource Agent API says about calling an agent: where it is, its environment, its exit codes and its
// meta-data. It runs nothing.
package ocf
