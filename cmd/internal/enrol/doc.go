// Package enrol gives the hosts of a new cluster their keys and certificates.
//
// The witness's host has the cluster's certificate authority. [Service] runs there. A balancer shows it the [Token] that an
// operator has copied, and gets a certificate for its name and address, the mesh key and the cluster's configuration
// ([Join]). Later it renews its certificate with the one that it has ([Renew]).
//
// The token names the authority by its fingerprint, so nobody can answer in the witness's place. Only a host whose address
// is in the cluster block gets anything, and there only root. A [Client] tries each address of its host. Start reading at [Service].
package enrol
