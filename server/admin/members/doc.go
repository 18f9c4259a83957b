// Package members implements ClusterService and DoctorService: the status, and changes of the members.
//
// This package is a shell.
package members
