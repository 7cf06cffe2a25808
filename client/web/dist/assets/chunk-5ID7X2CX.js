import{bb as n}from"./chunk-M5OL7WW6.js";function r({values:t,label:o}){return t.map(e=>n("option",{value:e,children:o(e)},e))}export{r as a};
