// Package joinwait ends the standby mode in which the first node of a pair in mode veto waits for the other one to join.
// `solovip join` calls Mark, and the restarted daemon calls Finish. A standby mode without the mark is the operator's, and stays.
package joinwait
