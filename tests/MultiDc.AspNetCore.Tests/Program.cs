// Tests start this program, because a starved thread pool would starve the other tests too.
StarvedProcess.Run(args[0], args[1..]);
