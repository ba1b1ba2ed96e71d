package store

// LoadPrevious returns the generation of a blob that the current one has replaced.
func (s *Store) LoadPrevious(name string) (Generation, error) {
	if err := checkName(name); err != nil {
		return Generation{}, err
	}
	return s.read(name, previousFile(name))
}
