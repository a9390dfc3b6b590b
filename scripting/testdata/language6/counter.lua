local M = { last = 0 }
function M.next() M.last = M.last + 1 return M.last end
return M
