import{a}from"./chunk-2A6DOBZB.js";import"./chunk-5SZLXCA2.js";import"./chunk-M3DU35MS.js";export{a as notificationsOf};
