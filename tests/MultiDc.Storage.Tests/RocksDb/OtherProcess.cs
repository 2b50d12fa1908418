namespace MultiDc.Storage.Tests;

/// <summary>Runs <see cref="Program"/> in a process of its own.</summary>
internal static class OtherProcess
{
    public static TestProcess Of(params string[] arguments) =>
        new(TestProcess.Dotnet, ["exec", typeof(OtherProcess).Assembly.Location, .. arguments]);
}
