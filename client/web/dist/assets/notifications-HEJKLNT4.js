import{a}from"./chunk-UK4RRU7L.js";import"./chunk-X473KFJU.js";import"./chunk-RINY3WI4.js";export{a as notificationsOf};
