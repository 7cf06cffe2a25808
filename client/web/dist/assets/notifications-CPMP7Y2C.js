import{a}from"./chunk-BHF7HYDU.js";import"./chunk-BL5UNQ5G.js";import"./chunk-MAAPPDHM.js";export{a as notificationsOf};
