using System.ComponentModel;
using System.Runtime.InteropServices;
using MultiDcApp._1.Launcher;

const string Help = "Commands: kill DATACENTER, start DATACENTER, quit. The datacenters are dc1, dc2 and dc3.";

using var datacenters = new LocalDatacenters();
using var onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => datacenters.Dispose());
using var onTerminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => datacenters.Dispose());
try
{
    if (!await datacenters.StartAllAsync())
    {
        return 1;
    }
}
catch (Win32Exception exception)
{
    Console.Error.WriteLine($"Install the multidc tool, and add it to your PATH. {exception.Message}");
    return 1;
}

Console.WriteLine($"Open http://localhost:5081 when dc1 is listening. {Help}");
while (Console.ReadLine()?.Trim() is { } line and not "quit")
{
    try
    {
        switch (line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            case ["kill", var name] when LocalDatacenters.Names.Contains(name):
                await datacenters.KillAsync(name);
                break;
            case ["start", var name] when LocalDatacenters.Names.Contains(name):
                await datacenters.StartAsync(name);
                break;
            default:
                Console.WriteLine(Help);
                break;
        }
    }
    catch (HttpRequestException exception)
    {
        Console.Error.WriteLine($"The playground did not run the command. {exception.Message}");
    }
}

return 0;
