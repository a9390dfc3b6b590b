package records

// RecordFormed writes that the node's new cluster has committed three voters.
func (r *Records) RecordFormed() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	owner := r.owner
	owner.Forming = false
	return r.setOwner(owner)
}
