using Microsoft.Extensions.Configuration;
using MultiDc.StateCorpus.Judging;
using MultiDc.StateCorpus.Running;

var options = new RunOptions();
new ConfigurationBuilder().AddCommandLine(args).Build().Bind(options, static binder => binder.ErrorOnUnknownConfiguration = true);
switch (args.FirstOrDefault())
{
    case "check":
        using (var comparison = new Comparison(options))
        {
            return await comparison.CheckAsync() ? 0 : 1;
        }

    case "freeze" when options.Version != RunOptions.Today:
        using (var comparison = new Comparison(options))
        {
            await comparison.FreezeAsync();
            return 0;
        }

    case "write":
        await new Worker(options).WriteAsync();
        return 0;
    case "read":
        await new Worker(options).ReadAsync();
        return 0;
    default:
        Console.Error.WriteLine("Usage: check [--previous FOLDER] [--cases REGEX] [--setups REGEX] [--verbose true]");
        Console.Error.WriteLine("       freeze --version VERSION --frozen FOLDER");
        return 64;
}
