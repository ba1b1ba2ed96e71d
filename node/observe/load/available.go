package load

// AvailableMemory returns how many bytes this process may use: the lowest limit of its
// cgroups, or else the memory of the machine. It returns 0 if that is unknown.
func AvailableMemory() uint64 { return newMeter("/").availableMemory() }

func (m *meter) availableMemory() uint64 {
	if m.proc == nil {
		return 0
	}
	all, err := m.proc.Meminfo()
	if err != nil || all.MemTotalBytes == nil {
		return 0
	}
	lowest := *all.MemTotalBytes
	for _, dir := range m.groups.memory {
		if _, limit, limited := memoryOf(dir, lowest); limited {
			lowest = limit
		}
	}
	return lowest
}
