var builder = DistributedApplication.CreateBuilder(args);

// Each datacenter has a MultiDc silo, and an Orleans cluster that runs the web application.
var multidc = builder.AddMultiDc(datacenters: 3);
foreach (var datacenter in multidc.Resource.Datacenters)
{
    builder.AddDotnetProject($"web-{datacenter}", "../MultiDcApp.1.Web", project => project.LaunchProfileName = datacenter)
        .WithMultiDcDatacenter(multidc, datacenter)
        .WithEndpoint("http", endpoint => endpoint.IsProxied = false)   // so that a killed datacenter refuses connections
        .WithHttpHealthCheck("/health");
}

builder.Build().Run();
