using System.CommandLine;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Host.Silo;
using MultiDc.Trials.Launching;

namespace MultiDc.Host.Running;

/// <summary>The hidden command of the demo's child processes. It runs a silo until its standard input is closed.</summary>
internal static class DemoSiloCommand
{
    public static Command Create()
    {
        var file = new Argument<FileInfo>("configuration");
        var command = new Command(SiloProcess.SiloCommand, "One datacenter of the demo (started by the demo itself).") { Hidden = true };
        command.Arguments.Add(file);
        command.SetAction((result, cancellationToken) => RunAsync(result.GetRequiredValue(file), cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(FileInfo file, CancellationToken cancellationToken)
    {
        var configuration = new ConfigurationBuilder().AddJsonFile(file.FullName).Build();
        using var host = await SiloHost.BuildAsync(configuration, cancellationToken);
        await host.StartAsync(cancellationToken);
        var lifetime = (IHostApplicationLifetime)host.Services.GetService(typeof(IHostApplicationLifetime))!;
        _ = Task.Run(StopAtEndOfInputAsync, CancellationToken.None);
        await host.WaitForShutdownAsync(CancellationToken.None);
        return 0;

        async Task StopAtEndOfInputAsync()
        {
            await Console.In.ReadToEndAsync(CancellationToken.None);
            lifetime.StopApplication();
        }
    }
}
