using System.Reflection;
using Microsoft.Extensions.Configuration;
using MultiDc.StateCorpus.Judging;
using MultiDc.StateCorpus.Running;

// The libraries of a release have a lower version than those that this program was compiled with.
AppDomain.CurrentDomain.AssemblyResolve += static (_, request) =>
    new AssemblyName(request.Name) is { Version: not null, Name: { } name } && name.StartsWith("MultiDc.") ? Assembly.Load(name) : null;

var options = new RunOptions();
new ConfigurationBuilder().AddCommandLine(args).Build().Bind(options, static binder => binder.ErrorOnUnknownConfiguration = true);
switch (args.FirstOrDefault())
{
    case "check":
        return await new Comparison(options).RunAsync() ? 0 : 1;
    case "write":
        await new Worker(options).WriteAsync();
        return 0;
    case "read":
        await new Worker(options).ReadAsync();
        return 0;
    default:
        Console.Error.WriteLine("Usage: check [--releases FOLDER,FOLDER] [--cases REGEX] [--setups REGEX] [--verbose true]");
        return 64;
}
