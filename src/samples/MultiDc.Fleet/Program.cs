using MultiDc.Fleet;
using MultiDc.Server.Hosting;

var builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo =>
{
    if (builder.Configuration.GetConnectionString("multidc") is null)
    {
        // For development, this silo hosts MultiDc.
        silo.UseLocalhostClustering().UseMultiDc();
    }
    else
    {
        // Each datacenter has an Orleans cluster of its own. They share state and reminders, because MultiDc:Application is the same.
        silo.UseMultiDcClustering();
    }

    silo.AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService();
    silo.AddMultiDcStreams(Alarm.Provider).UseMultiDcGlobalGrains();

    // Orleans wants a minute at least. That is too long to watch.
    silo.Configure<ReminderOptions>(static reminders => reminders.MinimumReminderPeriod = TimeSpan.FromSeconds(1));
});
builder.Services.AddOptions<FleetOptions>().BindConfiguration("Fleet").ValidateDataAnnotations().ValidateOnStart();
builder.Services.AddHostedService<SimulatedDevices>();
builder.Services.AddProblemDetails().AddValidation();

var app = builder.Build();
app.MapFleet();
app.Run();
