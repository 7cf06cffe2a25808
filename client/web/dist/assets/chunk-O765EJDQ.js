import{bb as n}from"./chunk-MAAPPDHM.js";function r({values:t,label:o}){return t.map(e=>n("option",{value:e,children:o(e)},e))}export{r as a};
