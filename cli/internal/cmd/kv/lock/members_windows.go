package lock

import (
	"path/filepath"
	"runtime"
	"unsafe"

	"golang.org/x/sys/windows"
)

// maxMembers bounds the processes of a job object that are listed.
const maxMembers = 1 << 16

// membersOf returns the ids of the processes in a job object.
func membersOf(object windows.Handle) []uintptr {
	list := new(struct { // JOBOBJECT_BASIC_PROCESS_ID_LIST
		_, listed uint32
		ids       [maxMembers]uintptr
	})
	var pinner runtime.Pinner // the call takes the address as a number
	pinner.Pin(list)
	defer pinner.Unpin()
	_ = windows.QueryInformationJobObject(object, windows.JobObjectBasicProcessIdList,
		uintptr(unsafe.Pointer(list)), uint32(unsafe.Sizeof(*list)), nil) // it lists what fits
	return list.ids[:list.listed]
}

// nameOf returns the name of the program of a process, if it can, and whether the process runs.
func nameOf(pid uintptr) (name string, runs bool) {
	const stillActive = 259
	process, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, uint32(pid))
	if err != nil {
		return "", err == windows.ERROR_ACCESS_DENIED
	}
	defer windows.CloseHandle(process)
	var code uint32
	if windows.GetExitCodeProcess(process, &code) == nil && code != stillActive {
		return "", false
	}
	path, size := make([]uint16, windows.MAX_LONG_PATH), uint32(windows.MAX_LONG_PATH)
	if windows.QueryFullProcessImageName(process, 0, &path[0], &size) != nil {
		return "", true
	}
	return filepath.Base(windows.UTF16ToString(path[:size])), true
}
